"""An ext4 file system with a journal, on a loop device that lives as long as one step.

A file that grows costs such a file system a second write for each sync. The disk under the build may have no journal.
"""

import contextlib
import os
import pathlib
from collections.abc import Iterator

import children

IMAGE_MIB = 3072


@contextlib.contextmanager
def mounted(work: pathlib.Path) -> Iterator[pathlib.Path]:
    """Its root folder. Failed: this user or this machine cannot make one."""
    if os.geteuid() != 0:
        raise children.Failed("not measured, because only root can make a loop device")
    image, folder = work / "ext4.img", work / "ext4"
    with contextlib.ExitStack() as stack:
        try:
            stack.callback(image.unlink, missing_ok=True)
            # Written in full, so that the outer file system allocates nothing during a measurement.
            children.run(["dd", "if=/dev/zero", f"of={image}", "bs=4M", f"count={IMAGE_MIB // 4}", "conv=fsync"], 300)
            children.run(["mkfs.ext4", "-q", "-O", "has_journal",
                          "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0", image], 120)
            device = children.run(["losetup", "--find", "--show", "--direct-io=on", image], 30).strip()
            stack.callback(children.run, ["losetup", "--detach", device], 30)
            folder.mkdir()
            stack.callback(folder.rmdir)
            children.run(["mount", device, folder], 30)
            stack.callback(children.run, ["umount", folder], 120)
        except (OSError, children.Failed) as failure:
            raise children.Failed(f"not measured, because no loop device could be made: {failure}") from None
        yield folder
