"""The disk of one server: a directory, or a file system in an image file, whose power can be cut."""

import asyncio
import os
import shutil
from contextlib import suppress
from enum import StrEnum
from pathlib import Path
from typing import Final

from tfraft.errors import SettingError, Unavailable

IMAGE_BYTES: Final = 512 << 20
"""The size of a file system in an image file. The image is sparse: it occupies only what has been written."""
UMOUNT_TRIES: Final = 50
FREE_TRIES: Final = 600
"""How often to try to unmount a disk, and to check that its image is unused. The tries are 0.1 s apart."""
LOOP_CONTROL: Final = Path("/dev/loop-control")


class FileSystem(StrEnum):
    """The file system of a disk; NONE means a directory on the existing disk."""

    NONE = "none"
    EXT4 = "ext4"
    XFS = "xfs"


class Disk:
    """The disk of one server, at `mount_point`; the server's data directory is `data`."""

    def __init__(self, mount_point: Path, kind: FileSystem) -> None:
        self.kind = kind
        self.data = mount_point / "data"
        self._mount_point = mount_point
        self._image = mount_point.with_name(f"{mount_point.name}.{kind}")
        self._filler_path = mount_point / "balloon"
        self._is_mounted = False

    async def prepare(self) -> None:
        """Create the disk. Raises SettingError if this machine does not allow it."""
        self._mount_point.mkdir()
        if self.kind is FileSystem.NONE:
            return
        with self._image.open("wb") as image:
            image.truncate(IMAGE_BYTES)
        try:
            await run_command(f"mkfs.{self.kind}", "-q", str(self._image))
            await self._mount()
        except Unavailable as error:
            raise SettingError(f"cannot create a file system: {error}") from None

    async def cut_power(self) -> None:
        """Stop all writes from reaching the disk, as in a power failure: data that were not synced are lost."""
        await run_command("xfs_io", "-x", "-c", "shutdown", str(self._mount_point))

    async def restore_power(self) -> None:
        """Mount the file system again, in the state after the power failure. No process may be using it.

        Raises Unavailable if the system keeps the old mount."""
        await self._unmount()
        await self._wait_until_unused()
        await self._mount()

    def fill(self) -> None:
        """Fill the disk completely."""
        with self._filler_path.open("wb") as filler:
            for piece_bytes in (64 << 20, 1 << 20, 4096):
                with suppress(OSError):
                    while True:
                        os.posix_fallocate(filler.fileno(), os.fstat(filler.fileno()).st_size, piece_bytes)

    def free(self) -> None:
        """Free the space taken by `fill`."""
        self._filler_path.unlink(missing_ok=True)

    async def release(self) -> None:
        """Unmount the disk; its contents remain in the image. No process may be using it."""
        if self.kind is not FileSystem.NONE:
            await self._unmount()

    async def remove(self) -> None:
        """Delete the disk with its contents. No process may be using it."""
        await self.release()
        self._image.unlink(missing_ok=True)
        shutil.rmtree(self._mount_point, ignore_errors=True)

    async def _mount(self) -> None:
        await run_command("mount", "-o", "loop", str(self._image), str(self._mount_point))
        self._is_mounted = True

    async def _unmount(self) -> None:
        """Unmount the disk. A process that was just killed may still use it for a moment."""
        for tries in range(UMOUNT_TRIES):
            if not self._is_mounted:
                return
            with suppress(Unavailable):
                is_last_try = tries == UMOUNT_TRIES - 1
                options = ["--lazy"] if is_last_try else []
                await run_command("umount", *options, str(self._mount_point))
                self._is_mounted = False
            await asyncio.sleep(0.1)

    async def _wait_until_unused(self) -> None:
        """Wait until the file system is mounted nowhere. Otherwise, `mount` would reuse it in its shut-down state.

        For example, a container that was started meanwhile has a copy of all mounts until it exits."""
        for _ in range(FREE_TRIES):
            if not is_in_use(self._image):
                return
            await asyncio.sleep(0.1)
        raise Unavailable(f"{self._image} is still mounted by a process in another mount namespace")


def is_in_use(image: Path) -> bool:
    """Whether a loop device uses this image, wherever it is mounted."""
    for device in Path("/sys/block").glob("loop*/loop/backing_file"):
        with suppress(OSError):  # The device may disappear at any time.
            if device.read_text().rstrip() == str(image.resolve()):
                return True
    return False


def loop_device_obstacle() -> str:
    """Why file systems in image files cannot be used here; empty if they can."""
    if os.geteuid() != 0:
        return "only root can mount a file system"
    missing = [tool for tool in ("mount", "umount", "mkfs.ext4") if shutil.which(tool) is None]
    if missing:
        return f"{missing[0]} is not installed"
    return "" if LOOP_CONTROL.exists() else f"this system has no loop devices ({LOOP_CONTROL})"


async def run_command(*command: str) -> None:
    """Run a system command. Raises Unavailable with its error message if it fails."""
    process = await asyncio.create_subprocess_exec(
        *command, stdin=asyncio.subprocess.DEVNULL, stdout=asyncio.subprocess.DEVNULL, stderr=asyncio.subprocess.PIPE
    )
    _, error_output = await process.communicate()
    if process.returncode != 0:
        raise Unavailable(f"{' '.join(command)}: {error_output.decode(errors='replace').strip() or process.returncode}")
