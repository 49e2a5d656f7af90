#!/usr/bin/python3 -B
"""build.py DIRECTORY - renders the manual as a static site in a new directory, and fails if a link is broken.

cmark-gfm renders the Markdown, so lists, tables and anchors come out as they do in the repository's web view. mandoc renders
the man pages. The site keeps the paths of the source tree, and takes its navigation from the README.
"""

import html
import json
import os
import re
import shutil
import string
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
README = Path("README.md")
MAN = Path("docs/man")
MAN_INDEX = Path("docs/reference/man-pages.md")
FIRST_PATH = "Start here"
GUIDES = "Guides"
CONTRIBUTORS = "For contributors"
HEADING = re.compile(r"<h([1-6])[^>]*>(.*?)</h\1>", re.S)
LINK = re.compile(r'(<a [^>]*?href|<img src)="(?![a-z]+:)([^"#]*)#?([^"]*)"')


def output(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout


def plain(markup: str) -> str:
    return " ".join(html.unescape(re.sub(r"<[^>]*>", "", markup)).split())


def anchor(heading: str) -> str:
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def man_title(source: Path) -> str:
    return f"{source.stem}({source.suffix[1:]})"


def place(source: Path) -> Path:
    """The path of a file or directory in the site."""
    if source.is_dir():
        return source / "index.html"
    if source.suffix == ".md":
        return source.with_name("index.html") if source.name == README.name else source.with_suffix(".html")
    return source if source.suffix == ".png" else Path(f"{source}.html")


def url(source: Path, target: Path) -> str:
    return os.path.relpath(place(target), place(source).parent)


def render_markdown(source: Path) -> str:
    seen: Counter[str] = Counter()

    def with_anchor(heading: re.Match[str]) -> str:
        name = anchor(plain(heading[2]))
        suffix = f"-{seen[name]}" if seen[name] else ""
        seen[name] += 1
        return f'<h{heading[1]} id="{name}{suffix}">{heading[2]}</h{heading[1]}>'

    return HEADING.sub(with_anchor, output("cmark-gfm", "--extension", "table", source))


def render(source: Path) -> str:
    """The body of a page. Examples and directories get a page too, so that links to them work without the repository."""
    if source.suffix == ".md":
        return render_markdown(source)
    if source.parent == MAN:
        body = re.sub(r'<table class="(head|foot)">.*?</table>', "", output("mandoc", "-Thtml", "-Ofragment", source), flags=re.S)
        return f"<h1>{man_title(source)}</h1>" + re.sub(r"(</?)h1", r"\1h2", re.sub(r"(</?)h2", r"\1h3", body))
    if source.is_dir():
        items = "".join(f'<li><a href="{source.name}/{name}">{name}</a></li>' for name in sorted(os.listdir(source)))
        return f"<h1>{source}</h1><ul>{items}</ul>"
    return f"<h1>{source.name}</h1><pre>{html.escape(source.read_text(encoding='utf-8'))}</pre>"


def resolve(source: Path, link: re.Match[str]) -> tuple[Path, str]:
    """The file and anchor of a link. A link to an entry in the list of man pages leads to that man page."""
    target = Path(os.path.normpath(source.parent / link[2])) if link[2] else source
    if target == MAN_INDEX:
        for page in MAN.iterdir():
            if anchor(man_title(page)) == link[3]:
                return page, ""
    return target / README if (target / README).exists() else target, link[3]


def navigation() -> dict[str, list[Path]]:
    """The groups of the menu. The README gives the order of the first two."""
    def listed(heading: str) -> list[Path]:
        section = README.read_text(encoding="utf-8").split(f"\n## {heading}\n")[1].partition("\n## ")[0]
        return [Path(name) for name in re.findall(r"\]\(([^)#]+\.md)\)", section)]

    def found(*patterns: str) -> list[Path]:
        return [path for pattern in patterns for path in sorted(Path().glob(pattern))]

    reference = found("docs/reference/*.md")
    internal = found("CONTRIBUTING.md", "docs/ARCHITECTURE.md", "docs/internals/*.md", "docs/decisions/*.md")
    first = [README, *listed(FIRST_PATH)]
    guides = [page for page in dict.fromkeys(listed("The manual") + found("docs/*.md"))
              if page not in first + reference + internal]
    return {FIRST_PATH: first, GUIDES: guides, "Commands and settings": found(f"{MAN}/*"), "Reference": reference,
            CONTRIBUTORS: internal}


def search_weight(group: str, source: Path) -> float:
    """Favors the guides, because they have the steps for a task, and link to the details."""
    if group == CONTRIBUTORS or source.stem in ("release-notes", "CHANGELOG"):
        return 0.5
    return {FIRST_PATH: 1.35, GUIDES: 1.3}.get(group, 1)


class Site:
    """The pages of the navigation, and everything that they link to."""

    def __init__(self) -> None:
        self.groups = navigation()
        self.bodies: dict[Path, str] = {}
        pending = [page for pages in self.groups.values() for page in pages]
        while pending:
            source = pending.pop()
            if source not in self.bodies and source.exists() and source.resolve().is_relative_to(Path.cwd()):
                self.bodies[source] = "" if source.suffix == ".png" else render(source)
                pending += [resolve(source, link)[0] for link in LINK.finditer(self.bodies[source])]

    def broken_links(self) -> Iterator[str]:
        for source, body in self.bodies.items():
            for link in LINK.finditer(body):
                target, name = resolve(source, link)
                if target not in self.bodies:
                    yield f"{source}: there is no file '{target}'"
                elif name and f'id="{name}"' not in self.bodies[target]:
                    yield f"{source}: there is no heading '#{name}' in {target}"

    def title(self, source: Path) -> str:
        heading = HEADING.search(self.bodies[source])
        return plain(heading[2]) if heading else source.name

    def link(self, source: Path, target: Path) -> str:
        current = ' aria-current="page"' if source == target else ""
        return f'<a href="{url(source, target)}"{current}>{html.escape(self.title(target))}</a>'

    def menu(self, source: Path) -> Iterator[str]:
        for group, pages in self.groups.items():
            yield f"<details{' open' if group == FIRST_PATH or source in pages else ''}><summary>{group}</summary>"
            for page in pages:
                yield self.link(source, page)
                if page == source:
                    for name, text in re.findall(r'<h2[^>]* id="([^"]*)">(.*?)</h2>', self.bodies[page], re.S):
                        yield f'<a class="section" href="#{name}">{html.escape(plain(text))}</a>'
            yield "</details>"

    def page(self, source: Path) -> str:
        def relink(link: re.Match[str]) -> str:
            target, name = resolve(source, link)
            return f'{link[1]}="{url(source, target)}{"#" if name else ""}{name}"'

        return string.Template((HERE / "page.html").read_text(encoding="utf-8")).substitute(
            title=html.escape(self.title(source)), root="../" * len(place(source).parent.parts),
            menu="\n".join(self.menu(source)), body=LINK.sub(relink, self.bodies[source]))

    def sections(self) -> Iterator[dict[str, str | float]]:
        """The search index: the text below each heading, and below each setting of a man page."""
        for group, pages in self.groups.items():
            for source in pages:
                tags = "h[1-6]|dt" if source.suffix == ".5" else "h[1-6]"
                start = rf'<(?:{tags})(?: class="\w+")? id="([^"]*)">(.*?)</(?:{tags})>'
                parts = re.split(start, self.bodies[source], flags=re.S)
                for name, heading, text in zip(parts[1::3], parts[2::3], parts[3::3]):
                    yield {"url": f"{place(source)}#{name}", "page": self.title(source), "heading": plain(heading),
                           "text": plain(text), "weight": search_weight(group, source)}

    def write(self, directory: Path) -> None:
        shutil.copytree(HERE / "static", directory)
        for source in self.bodies:
            path = directory / place(source)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(source.read_bytes() if source.suffix == ".png" else self.page(source).encode())
        # The index is a script, because a page that was opened as a file may not fetch JSON.
        (directory / "sections.js").write_text(f"window.sections = {json.dumps(list(self.sections()))};\n", encoding="utf-8")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    directory = Path(sys.argv[1]).resolve()
    os.chdir(HERE.parents[1])
    site = Site()
    if broken := list(site.broken_links()):
        sys.exit("\n".join(broken))
    site.write(directory)
    print(f"site: {len(site.bodies)} pages; open {directory}/index.html")


if __name__ == "__main__":
    main()
