/**
 * Detects UTF-8 that was misread in a legacy code page. Windows PowerShell does that to the output of a program, and to
 * a file without a byte order mark: `ü` becomes `├╝` or `Ã¼`.
 */
import { strictText } from "../lines/index.ts";

/** The characters for the bytes 0x80 to 0xFF in the common code pages of Windows. */
const codePages = {
  437:
    "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜ¢£¥₧ƒáíóúñÑªº¿⌐¬½¼¡«»░▒▓│┤╡╢╖╕╣║╗╝╜╛┐" +
    "└┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀αßΓπΣσµτΦΘΩδ∞φε∩≡±≥≤⌠⌡÷≈°∙·√ⁿ²■\u00a0",
  850:
    "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜø£Ø×ƒáíóúñÑªº¿®¬½¼¡«»░▒▓│┤ÁÂÀ©╣║╗╝¢¥┐" +
    "└┴┬├─┼ãÃ╚╔╩╦╠═╬¤ðÐÊËÈıÍÎÏ┘┌█▄¦Ì▀ÓßÔÒõÕµþÞÚÛÙýÝ¯´\u00ad±‗¾¶§÷¸°¨·¹³²■\u00a0",
  866:
    "АБВГДЕЖЗИЙКЛМНОПРСТУФХЦЧШЩЪЫЬЭЮЯабвгдежзийклмноп░▒▓│┤╡╢╖╕╣║╗╝╜╛┐" +
    "└┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀рстуфхцчшщъыьэюяЁёЄєЇїЎў°∙·√№¤■\u00a0",
  1252:
    "€\u0081‚ƒ„…†‡ˆ‰Š‹Œ\u008dŽ\u008f\u0090‘’“”•–—˜™š›œ\u009džŸ\u00a0¡¢£¤¥¦§¨©ª«¬\u00ad®¯°±²³´µ¶·¸¹º»¼½¾¿" +
    "ÀÁÂÃÄÅÆÇÈÉÊËÌÍÎÏÐÑÒÓÔÕÖ×ØÙÚÛÜÝÞßàáâãäåæçèéêëìíîïðñòóôõö÷øùúûüýþÿ",
};

const nonAsciiRuns = /[^\0-\x7f]+/g;

/** Examines the lines of one file. */
export class MisreadDetector {
  /** The code pages in which all text so far is valid UTF-8. */
  #candidates = Object.entries(codePages);
  #firstLine: number | undefined;

  /** Examines the next line, which has the number `line`. */
  add(text: string, line: number): void {
    for (const [run] of text.matchAll(nonAsciiRuns)) {
      if (this.#candidates.length === 0) return;

      this.#firstLine ??= line;
      this.#candidates = this.#candidates.filter(([, characters]) => isMisread(run, characters));
    }
  }

  /**
   * Returns the code page and the first garbled line, if every character outside ASCII is explained by one code page.
   */
  finding(): { readonly codePage: string; readonly line: number } | undefined {
    const codePage = this.#candidates[0]?.[0];
    return codePage === undefined || this.#firstLine === undefined ? undefined : { codePage, line: this.#firstLine };
  }
}

function isMisread(run: string, characters: string): boolean {
  const places = Array.from(run, (character) => characters.indexOf(character));
  return !places.includes(-1) && strictText(Uint8Array.from(places, (place) => 0x80 + place)) !== undefined;
}
