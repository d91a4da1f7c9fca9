/** Takes point-in-time backups of VM disks, including those of running VMs. */
@NullMarked
package dev.belay.qemu.backup;

import org.jspecify.annotations.NullMarked;
