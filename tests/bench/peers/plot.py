"""Draws a file of results: a panel for each fault and load, a row for each contender, a mark for each route."""

from matplotlib import rc_context
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.ticker import FormatStrFormatter, LogLocator, NullFormatter

from peers.results import FAULTS, LOADS, ROUTES, Results, median, worst

LABELS = {**ROUTES, "redundancy": "full redundancy"}
# Colours that people who confuse red and green can tell apart.
MARKS = dict(zip(LABELS, zip("osD^vP", ("#000000", "#0072b2", "#009e73", "#e69f00", "#cc79a7", "#999999"))))
STEP = 0.13  # between the marks of one row


def draw_panel(axes: Axes, results: Results, names: list[str], load: str, fault: str) -> None:
    for row, name in enumerate(names):
        if row % 2:
            axes.axhspan(row - 0.5, row + 0.5, color="#f2f2f2", zorder=0)
        for index, (what, (marker, colour)) in enumerate(MARKS.items()):
            times = results.times(name, load, fault, what)
            if middle := median(times):
                height = row + (index - (len(MARKS) - 1) / 2) * STEP
                axes.plot([middle.seconds, worst(times).seconds], [height, height], color=colour, linewidth=1)
                axes.plot(middle.seconds, height, marker=marker, color=colour, markersize=5,
                          markerfacecolor="white" if middle.capped else colour)
    axes.set(title=f"{FAULTS[fault]}, {load}", xscale="log", ylim=(len(names) - 0.5, -0.5))
    axes.set_yticks(range(len(names)), names)
    axes.xaxis.set_major_locator(LogLocator(subs=(1, 3)))
    axes.xaxis.set(major_formatter=FormatStrFormatter("%g"), minor_formatter=NullFormatter())
    axes.grid(axis="x", color="#cccccc", linewidth=0.5)


def draw(results: Results, path: str) -> None:
    names = {load: found for load in LOADS
             if (found := [name for name in results.contenders() if any(results.of(name, load, fault) for fault in FAULTS)])}
    heights = [len(found) + 1 for found in names.values()]
    figure = Figure(figsize=(12, 1.2 + 0.45 * sum(heights)), layout="constrained")
    panels = figure.subplots(len(names), len(FAULTS), sharex=True, sharey="row", squeeze=False, height_ratios=heights)
    for row, (load, found) in zip(panels, names.items()):
        for axes, fault in zip(row, FAULTS):
            draw_panel(axes, results, found, load, fault)
    figure.supxlabel("Seconds without a commit: the median, and a line to the worst. Hollow: the trial stopped waiting.",
                     fontsize="medium")
    figure.suptitle(" ", fontsize=24)  # room for the legend
    figure.legend([Line2D([], [], marker=marker, color=colour, linestyle="") for marker, colour in MARKS.values()],
                  LABELS.values(), loc="upper center", ncols=len(MARKS), frameon=False)
    with rc_context({"svg.fonttype": "none", "svg.hashsalt": "raftmgr"}):
        figure.savefig(path, metadata={"Date": None})
