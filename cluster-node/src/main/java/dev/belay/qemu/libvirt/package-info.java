/**
 * Support for adopted VMs: libvirt defines and launches them, while Belay decides where and when
 * they run.
 */
@NullMarked
package dev.belay.qemu.libvirt;

import org.jspecify.annotations.NullMarked;
