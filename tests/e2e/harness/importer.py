"""Prints, for each profile, whether NetworkManager's own plug-in imports it.

importer.py PLUGIN FILE...
"""

import ctypes
import sys


def main() -> None:
    library = ctypes.CDLL("libnm.so.0", ctypes.RTLD_GLOBAL)
    make = ctypes.CDLL(sys.argv[1]).nm_vpn_editor_plugin_factory
    read = library.nm_vpn_editor_plugin_import
    make.restype = read.restype = ctypes.c_void_p
    for path in sys.argv[2:]:
        print("imported" if read(ctypes.c_void_p(make(None)), path.encode(), None) else "refused")


if __name__ == "__main__":
    main()
