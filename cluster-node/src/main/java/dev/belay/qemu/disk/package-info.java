/** The files behind VM disks: overlays and the local copies (legs) of mirrored disks. */
@NullMarked
package dev.belay.qemu.disk;

import org.jspecify.annotations.NullMarked;
