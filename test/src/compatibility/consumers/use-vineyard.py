"""Stores objects through one Vineyard daemon, and reads them through another. Arguments: SOCKET SOCKET PREFIX."""
import sys

import vineyard

writer = vineyard.connect(sys.argv[1])
reader = vineyard.connect(sys.argv[2])
names = [f"{sys.argv[3]}{n}" for n in range(20)]

for name in names:
    writer.put(f"value of {name}", persist=True, name=name)

for name in names:
    assert reader.get(reader.get_name(name, wait=True)) == f"value of {name}"
