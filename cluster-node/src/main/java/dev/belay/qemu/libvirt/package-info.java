/** Reads libvirt's domain definitions, and has libvirt launch adopted VMs. */
@NullMarked
package dev.belay.qemu.libvirt;

import org.jspecify.annotations.NullMarked;
