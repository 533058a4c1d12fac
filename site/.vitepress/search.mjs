// Tunes the offline search for questions in plain words. VitePress sends these functions to the browser as source
// text, so they must not refer to anything outside themselves.

/** The options of MiniSearch, for the index and for queries. */
export const miniSearch = {
  options: {
    /** Drops words without meaning, and strips endings, so that "restoring backups" finds "restore a backup". */
    processTerm: (term) => {
      const word = term.toLowerCase();
      if (/^(an?|and|are|by|can|do|does|for|how|i|in|is|it|my|of|on|or|the|to|was|what|why|with)$/.test(word))
        return null;
      return word.length > 3 ? word.replace(/(ing|ed|es|e|(?<!s)s)$/, "") : word;
    },
  },
  searchOptions: {
    // Only the last word may be unfinished, and short words have too many near misses.
    prefix: (_term, index, terms) => index === terms.length - 1,
    fuzzy: (term) => (term.length > 5 ? 0.2 : false),
    boost: { title: 3, text: 2, titles: 1 },

    /** Ranks the task pages first, then the references, then history and design. */
    boostDocument: (id) => {
      if (!/\/docs\/[^/]+$/.test(id) || /\/(architecture|simulation|upgrade)\.html#(?!roll)/.test(id)) return 0.3;
      return /(-reference|\/api|\/flags|\/metrics)\.html/.test(id) ? 0.6 : 1;
    },
  },
};
