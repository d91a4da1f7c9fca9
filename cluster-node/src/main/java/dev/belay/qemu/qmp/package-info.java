/** A client for QMP, the control protocol of QEMU and its storage daemon. */
@NullMarked
package dev.belay.qemu.qmp;

import org.jspecify.annotations.NullMarked;
