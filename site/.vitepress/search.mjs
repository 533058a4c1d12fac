// Tunes the offline search for questions in plain words. VitePress sends these functions to the browser as source
// text, so they must not refer to anything outside themselves.

/** The options of MiniSearch, for the index and for queries. */
export const miniSearch = {
  options: {
    /** Splits a text into words. A verb of two words becomes one, since neither half means anything alone. */
    tokenize: (text) =>
      text
        .replaceAll(/\bback(?:s|ed|ing)? up\b/gi, "backup")
        .replaceAll(/\broll(?:s|ed|ing)? back\b/gi, "rollback")
        .replaceAll(/\b(?:turn|switch) on\b/gi, "enable")
        .replaceAll(/\b(?:turn|switch) off\b/gi, "disable")
        .replaceAll(/\bset(?:s|ting)? up\b/gi, "")
        .split(/[\s\p{P}]+/u),

    /**
     * Drops words without meaning, and strips endings, so that "restoring backups" finds "restore a backup". In a
     * query, which has no `field`, it adds the manual's term for a word that readers use instead.
     */
    processTerm: (term, field) => {
      const stopWords = `a an the my our me i we you it its this that there some any is are was be been has have had do
        does did can should will need want how what which when where why who and or if to of in into inside on at by for
        from with after use using`;
      const readersWords = {
        application: "app program",
        authentication: "auth login",
        certificate: "cert",
        dashboard: "ui gui web",
        delete: "erase",
        embed: "inside",
        failed: "broken crashed dead died",
        forgotten: "forgot",
        kubernetes: "k8s",
        limit: "big large maximum",
        lost: "gone",
        member: "node server machine",
        memory: "ram oom",
        migrate: "switch",
        performance: "fast speed benchmark",
        postgresql: "postgres pg",
        remove: "decommission shrink",
        restart: "reboot",
        slow: "latency",
        tls: "ssl https",
        undo: "mistake accident accidentally undelete revert",
        watch: "notified notify subscribe",
      };

      const stem = (word) => (word.length > 3 ? word.replace(/(ing|ed|es|e|(?<!s)s)$/, "") : word);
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
    boost: { title: 3, text: 2, titles: 1 },

    /** Ranks the task pages first, then the references, then history and design. */
    boostDocument: (id) => {
      if (!/\/docs\/[^/]+$/.test(id) || /\/(architecture|simulation|upgrade)\.html#(?!roll)/.test(id)) return 0.3;
      return /(-reference|\/api|\/flags|\/metrics|\/performance|\/GLOSSARY)\.html/.test(id) ? 0.6 : 1;
    },
  },
};
