"""The page cache of a node's relations, and limits for what its host reads and keeps."""

import ctypes
import glob
import mmap
import os
import re
from collections.abc import Iterable
from contextlib import suppress
from typing import Any

from cgroups import Controller
from cluster import Node
from shell import Failure, read_file, run

BLOCK = 8192
BLOCKS_A_FILE = 131072
MB = 1 << 20
LIBC = ctypes.CDLL(None, use_errno=True)
LIBC.mmap.restype = ctypes.c_void_p


def relation_files(node: Node) -> list[str]:
    return [path for pattern in ("base/*/[1-9]*", "pg_tblspc/*/*/*/[1-9]*") for path in glob.glob(f"{node.data}/{pattern}")]


def evict(node: Node) -> None:
    """As after a boot of its host."""
    for path in relation_files(node):
        with suppress(FileNotFoundError), open(path, "rb") as file:
            if os.fstat(file.fileno()).st_size > MB:
                os.fdatasync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def residence(path: str) -> bytes:
    """One byte for each page of the file: 1 if it is cached."""
    with open(path, "rb") as file:
        size = os.fstat(file.fileno()).st_size
        pages = ctypes.create_string_buffer(-(-size // mmap.PAGESIZE))
        start = ctypes.c_void_p(LIBC.mmap(None, ctypes.c_size_t(size), mmap.PROT_READ, mmap.MAP_SHARED, file.fileno(),
                                          ctypes.c_long(0)))
    failed = LIBC.mincore(start, ctypes.c_size_t(size), pages)
    LIBC.munmap(start, ctypes.c_size_t(size))
    if failed:
        raise Failure(f"mincore() fails for {path}")
    return pages.raw


def cached_blocks(path: str) -> set[int]:
    found = residence(path)
    return {block for block in range(len(found) * mmap.PAGESIZE // BLOCK) if found[block * BLOCK // mmap.PAGESIZE]}


def use_cached(path: str) -> None:
    """Uses the cached pages again, and reads no others. Some virtual machines evict idle pages although memory is free."""
    with open(path, "rb") as file, open(os.devnull, "wb") as nowhere:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
        for pages in re.finditer(b"\1+", residence(path)):
            os.sendfile(nowhere.fileno(), file.fileno(), pages.start() * mmap.PAGESIZE, len(pages[0]) * mmap.PAGESIZE)


def read_runs(path: str, runs: Iterable[range]) -> None:
    """Brings these blocks of a relation into the page cache, and no others. No run may cross the end of a file."""
    for blocks in runs:
        segment, first = divmod(blocks.start, BLOCKS_A_FILE)
        with open(f"{path}.{segment}" if segment else path, "rb", buffering=0) as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
            for at in range(first, first + len(blocks), 128):
                os.pread(file.fileno(), min(128, first + len(blocks) - at) * BLOCK, at * BLOCK)


def candidate(node: Node, asked: Node | None = None) -> dict[str, Any]:
    """What status says of this node as a next primary."""
    return next(row for row in (asked or node).ask("status")["candidates"] if row["node_id"] == node.number)


def find_disk(path: str) -> str | None:
    """The number of the whole block device that has this file. Without one, pages cannot be evicted or reads counted."""
    device = os.stat(path).st_dev
    folder = os.path.realpath(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}")
    if not os.path.exists(folder):
        return None
    return read_file(f"{folder}/../dev" if os.path.exists(f"{folder}/partition") else f"{folder}/dev").strip()


class ReadLimit:
    """Counts and limits what a host's programs read from the disk of its data."""

    def __init__(self, node: Node) -> None:
        self.disk = find_disk(node.host.directory)
        self.group = Controller(node.host, "blkio", "io")
        node.host.parts.append(self)
        self.relieve()

    def set(self, mb_per_s: float, requests_per_s: int = 0) -> None:
        """0: no limit. Under cgroup v1, reads are counted only while there is one."""
        for kind, rate in (("bps", int(mb_per_s * MB) or 1 << 40), ("iops", requests_per_s or 1 << 30)):
            self.group.write((f"blkio.throttle.read_{kind}_device", f"{self.disk} {rate}"),
                             ("io.max", f"{self.disk} r{kind}={rate}"))

    def read_mb(self) -> float:
        name, before = ("io.stat", " rbytes=") if self.group.unified else ("blkio.throttle.io_service_bytes", " Read ")
        rest = self.group.read(name).partition(f"{self.disk}{before}")[2]
        return int(rest.split()[0]) / MB if rest else 0

    def relieve(self) -> None:
        self.set(0)

    def close(self) -> None:
        self.group.remove()


class MemoryLimit:
    """The limit of a container. It counts the pages that the host's programs cache from now on."""

    def __init__(self, node: Node) -> None:
        self.group = Controller(node.host, "memory", "memory")
        node.host.parts.append(self)

    def set(self, megabytes: int) -> None:
        self.group.write(("memory.limit_in_bytes", str(megabytes * MB)), ("memory.max", str(megabytes * MB)))

    def kills(self) -> int:
        words = self.group.read("memory.events" if self.group.unified else "memory.oom_control").split()
        return int(words[words.index("oom_kill") + 1])

    def relieve(self) -> None:
        """The limit stays."""

    def close(self) -> None:
        self.group.remove()


def set_warming(nodes: Iterable[Node], value: str) -> None:
    for node in nodes:
        node.configure(join=[other for other in node.cluster.nodes[:1] if other is not node], keep_warm=value)
        run(["kill", "-HUP", str(node.daemon.pid)])
