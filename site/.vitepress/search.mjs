// Tunes the offline search for questions in plain words. VitePress sends these functions to the browser as source
// text, so those that run for a query must not refer to anything outside themselves.
import { keywordsOf } from "./keywords.mjs";

/** The options of MiniSearch, for the index and for queries. */
export const miniSearch = {
  options: {
    fields: ["title", "titles", "text", "keywords"],

    /** Returns a field of a section. It runs only while the index is built. */
    extractField: (section, field) => (field === "keywords" ? keywordsOf(section.id) : section[field]),

    /** Splits a text into words. A verb of two words becomes one, since neither half means anything alone. */
    tokenize: (text) =>
      text
        .replaceAll(/\bback(?:s|ed|ing)? up\b/gi, "backup")
        .replaceAll(/\b(?:roll|go)(?:e?s|ed|ing)? back\b/gi, "rollback")
        .replaceAll(/\bset(?:s|ting)? up\b/gi, "setup")
        .replaceAll(/\blog(?:s|ged|ging)? in\b/gi, "login")
        .replaceAll(/\bshut(?:s|ting)? down\b/gi, "shutdown")
        .replaceAll(/\b(?:turn|switch) on\b/gi, "enable")
        .replaceAll(/\b(?:turn|switch) off\b/gi, "disable")
        .replaceAll(/\bnode\.js\b/gi, "nodejs")
        .replaceAll(/n['’]t\b/g, " not")
        .split(/[\s\p{P}]+/u),

    /**
     * Drops words without meaning, and strips endings, so that "restoring backups" finds "restore a backup". In a
     * query, which has no `field`, it adds the manual's term for a word that readers use instead.
     */
    processTerm: (term, field) => {
      const stopWords = `a an the my our your me i we you it its s this that there some any is are was were be been has
        have had do does did can could should would will need want how what which when where why and or if to of in
        into on at as by for from with after about use using way best possible etcd`;
      const readersWords = {
        application: "app program",
        authentication: "auth login",
        certificate: "cert",
        create: "make",
        dashboard: "ui gui web",
        delete: "erase",
        failed: "broken crashed dead died",
        forgotten: "forgot",
        kubernetes: "k8s",
        limit: "big large max maximum",
        lost: "gone",
        member: "node server machine host",
        memory: "ram oom",
        migrate: "switch",
        multiple: "several many",
        performance: "fast speed benchmark",
        postgresql: "postgres pg",
        remove: "decommission",
        restart: "reboot",
        slow: "latency",
        tls: "ssl https",
        undo: "mistake accident accidentally undelete revert",
        watch: "notified notify subscribe",
      };

      // A stem is a prefix of its word, so that the results can highlight it.
      const stem = (word) =>
        word
          .replace(/(?<=\w\w[^s])s$/, "")
          .replace(/(?<=\w{4})(ally|ly|ment|ion)$|(?<=\w{3})(ing|ed)$/, "")
          .replace(/(?<=\w{3})(ie|[eiy])$/, "")
          .replace(/(?<=\w\w)([^aeiou\d])\1$/, "$1");

      const word = term.toLowerCase();
      const own = stopWords.split(/\s+/).includes(word) ? [] : [stem(word)];
      if (field !== undefined || term === "Node") return own;

      const meant = Object.entries(readersWords).filter(([, words]) => words.split(" ").map(stem).includes(stem(word)));
      return [...own, ...meant.map(([manualsWord]) => stem(manualsWord))];
    },
  },
  searchOptions: {
    // Only the last word may be unfinished, and short words have too many near misses.
    prefix: (_term, index, terms) => index === terms.length - 1,
    fuzzy: (term) => (term.length > 5 ? 0.2 : false),
    boost: { title: 3, keywords: 3, text: 2, titles: 1 },

    /** Ranks the task pages first, then the references, then history and design. */
    boostDocument: (id) => {
      if (!/\/docs\/[^/]+$/.test(id) || /\/(architecture|simulation)\.html/.test(id)) return 0.3;
      if (/\/upgrade\.html#(?!roll|downgrade|upgrade$)/.test(id)) return 0.3;
      return /(-reference|\/api|\/flags|\/metrics|\/performance|\/GLOSSARY)\.html/.test(id) ? 0.6 : 1;
    },
  },
};
