/** Orders objects by name, as Go orders strings of ASCII. Pass it to `sort`. */
export function byName(left: { readonly name: string }, right: { readonly name: string }): number {
  return left.name < right.name ? -1 : Number(left.name > right.name);
}
