// site_search.js SITE - the search of the built site lists the section for a task first. It runs the site's own scripts,
// with a minimal document in place of a browser's.
"use strict";
const fs = require("fs");
const vm = require("vm");

// A query, and the start of its first result's address below docs/.
const CASES = [
    ["switchover", "operations.html#switch-over"],
    ["switch over", "operations.html#switch-over"],
    ["failover", "failover.html"],
    ["failback", "sites.html#fail-back"],
    ["pgbouncer", "clients.html#planned-work-without-an-error"],
    ["haproxy", "reference/routes.html#haproxy"],
    ["vip", "reference/routes.html#virtual-ip"],
    ["add replica", "operations.html#add-a-standby"],
    ["rebuild replica", "reference/repairs.html#rebuild-a-standby"],
    ["remove node", "operations.html#remove-a-node"],
    ["pitr", "backups.html#restore-to-a-point-in-time"],
    ["backup", "backups.html"],
    ["checksums", "operations.html#enable-data-checksums"],
    ["preferred primary", "operations.html#return-to-a-preferred-primary"],
    ["socketTimeout", "reference/routes.html#driver-timeouts"],
    ["disk full", "emergencies.html#a-disk-is-full"],
    ["maintenance mode", "operations.html#pause-for-maintenance"],
    ["uninstall raftmgr", "operations.html#stop-using-raftmgr"],
    ["prometheus", "clients.html#monitoring"],
    ["major upgrade", "upgrading.html#a-major-version"],
    ["wraparound", "reference/repairs.html#transaction-id-wraparound"],
    ["failure_timeout", "man/raftmgr.conf.5.html#failure_timeout"],
    ["some acknowledged commits may exist only on nodes that have not reported (pg7)", "emergencies.html#a-failover-that-waits"],
    ["unable to acquire lock", "reference/repairs.html#pgbackrest-cannot"],
];

const element = () => ({
    addEventListener() {},
    prepend(link) { this.link = link; },
    replaceChildren(...children) { this.children = children; },
});
const elements = { "search": element(), "search-results": element() };
const page = vm.createContext({
    URL,
    window: { scrollTo() {} },
    document: { ...element(), currentScript: { src: "file:///search.js" }, getElementById: id => elements[id],
        createElement: element, querySelector: element },
});
for (const script of ["sections.js", "search.js"])
    vm.runInContext(fs.readFileSync(`${process.argv[2]}/${script}`, "utf8"), page);

let failed = 0;
for (const [query, wanted] of CASES) {
    elements.search.value = query;
    page.search();
    const found = elements["search-results"].children.slice(1).map(entry => String(entry.link.href).replace("file:///docs/", ""));
    if (!found[0]?.startsWith(wanted)) {
        console.error(`"${query}" should list ${wanted} first, but lists: ${found.slice(0, 3).join(" ")}`);
        failed++;
    }
}
console.log(`${CASES.length - failed} passed, ${failed} failed`);
process.exitCode = failed ? 1 : 0;
