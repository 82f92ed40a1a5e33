// Highlights Dedalus listings. mdBook has already highlighted the page when this runs, so they are done again.
hljs.registerLanguage("dedalus", () => ({
    contains: [
        hljs.C_LINE_COMMENT_MODE,
        hljs.QUOTE_STRING_MODE,
        // A line that starts with a word is a declaration, unless arguments follow.
        { className: "keyword", begin: /^[a-z]+(?=[ ;])|\b(notin|forall|for|exact|among|by|self)\b/ },
        { className: "meta", begin: /@\w+/ },
        { className: "title", begin: /#\w+/ },
    ],
}));
document.querySelectorAll("code.language-dedalus").forEach((block) => hljs.highlightBlock(block));
