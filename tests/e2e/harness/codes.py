"""Reads QR codes from pictures with zbar."""

import re

from processes import E2E, must


def read_picture(png):
    """Returns the texts of all QR codes in a picture."""
    command = ["zbarimg", "-q", "--raw", "-Sdisable", "-Sqrcode.enable", png]
    return must(command).splitlines()


def read_terminal(text, picture, is_light):
    """Draws the block characters of a text on a light or a dark background and returns
    the texts of its QR codes."""
    lines = [line for line in text.splitlines() if not re.search("[^ \u2580\u2584\u2588]", line)]
    rows = []
    for line in lines:
        rows += [[c in "\u2588\u2580" for c in line], [c in "\u2588\u2584" for c in line]]
    side = max(map(len, rows)) + 4
    blank = [False] * side
    rows = [blank, blank, *([False, False, *row, *blank][:side] for row in rows), blank, blank]
    scale = 4
    gray = [bytes(0 if is_drawn == is_light else 255 for is_drawn in row) for row in rows]
    pixels = b"".join(bytes(value for value in row for _ in range(scale)) * scale for row in gray)
    picture.write_bytes(b"P5 %d %d 255\n" % (side * scale, len(rows) * scale) + pixels)
    return read_picture(picture)


def read_file(path):
    """Renders an SVG or HTML file in Chromium and returns the texts of its QR codes."""
    png = path.with_suffix(".png")
    must(["node", E2E / "browser" / "draw.mjs", path, png])
    return read_picture(png)
