// Searches the manual without a server. A pasted message contains names and numbers that the manual lacks, so a section
// need not have every word. Rare words count most, and so do words that stand together as they do in the query.
"use strict";

const MAX_RESULTS = 20;
// A heading with the words on the left is also found by those on the right.
const SYNONYMS = {
    "switch over": "switchover",
    "fail over": "failover",
    "fail back": "failback",
    "preferred primary": "failback",
    "standby": "replica secondary",
    "primary": "master",
    "witness": "arbiter",
    "virtual IP": "VIP floating",
    "point in time": "PITR",
    "pause": "maintenance mode",
    "rebuild": "reinit reinitialize",
    "damaged": "corrupt",
    "planned work": "PgBouncer pooler",
    "TLS": "SSL",
    "monitoring": "Prometheus Nagios alerts",
    "stop using raftmgr": "uninstall raftmgr",
    "major version": "major upgrade",
    "minor version": "minor upgrade patch",
};
const root = document.currentScript.src;
const input = document.getElementById("search");
const results = document.getElementById("search-results");

// Drops "a", "an" and common endings, so that "removing nodes" finds "Remove a node".
function words(text) {
    return (text.toLowerCase().match(/\b(?!an?\b)\w+/g) ?? []).map(word => word.replace(/^(.{4,}?)(ing|ion|ed|es|e|s)$/, "$1"));
}

function normalize(text) {
    return ` ${words(text).join(" ")} `;
}

// Repeats a heading with each synonym. A page's title gets none, so that the section itself comes first.
function withSynonyms(section) {
    const own = normalize(section.heading);
    const terms = Object.keys(SYNONYMS).filter(term => section.heading !== section.page && own.includes(normalize(term)));
    return own + terms.map(term => own.replace(normalize(term), normalize(SYNONYMS[term]))).join("");
}

// Each run of one to three words of the query, with a weight for its rarity.
function phrases(query) {
    const runs = words(query).flatMap((_, at, all) => [1, 2, 3].map(length => ` ${all.slice(at, at + length).join(" ")} `));
    return [...new Set(runs)].map(text => {
        const count = window.sections.filter(section => section.allWords.includes(text)).length;
        return { text, weight: Math.log(1 + window.sections.length / (1 + count)) };
    });
}

function score(text, wanted) {
    return wanted.reduce((sum, phrase) => sum + (text.includes(phrase.text) ? phrase.weight : 0), 0);
}

function best(items, rate) {
    return items.map(item => [rate(item), item]).filter(([rating]) => rating > 0).sort((a, b) => b[0] - a[0]).map(pair => pair[1]);
}

function element(tag, properties) {
    return Object.assign(document.createElement(tag), properties);
}

function result(section, wanted) {
    const excerpt = best(section.text.split(/(?<=\.) /), sentence => score(normalize(sentence), wanted))[0] ?? section.text;
    const title = section.page === section.heading ? section.page : `${section.page} › ${section.heading}`;
    const entry = element("p", { textContent: excerpt.replace(/^(.{240}\S*) .*/, "$1 …") });
    entry.prepend(element("a", { href: new URL(section.url, root), textContent: title }));
    return entry;
}

function showResults(visible) {
    results.hidden = !visible;
    document.querySelector("article").hidden = visible;
}

function search() {
    if (!window.sections)
        return;
    for (const section of window.sections) {
        section.headingWords ??= withSynonyms(section);
        section.allWords ??= section.headingWords + normalize(section.text);
    }
    const wanted = phrases(input.value);
    // A long section contains many words by chance, so it counts a little less. A short heading that matches is the topic itself.
    const rate = section => section.weight / Math.log(1000 + section.text.length) *
        (score(section.allWords, wanted) + score(section.headingWords, wanted) * (1 + 1 / (1 + words(section.heading).length)));
    const found = best(window.sections, rate).slice(0, MAX_RESULTS);
    results.replaceChildren(element("h1", { textContent: found.length ? "Search results" : "Nothing found" }),
        ...found.map(section => result(section, wanted)));
    showResults(wanted.length > 0);
    window.scrollTo(0, 0);
}

// The index is large, so it is loaded only when the reader begins to type.
input.addEventListener("input", () => document.head.append(element("script", { src: new URL("sections.js", root), onload: search })),
    { once: true });
input.addEventListener("input", search);
// A link may lead to a heading of this page, which must be visible before the browser scrolls to it.
document.addEventListener("click", event => {
    if (event.target.closest("a") && !event.ctrlKey && !event.metaKey)
        showResults(false);
});
