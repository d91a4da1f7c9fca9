/**
 * Guest networking: tap devices, bridges and the kernel packet filter, which blocks a guest's
 * output when its permission to run expires.
 */
@NullMarked
package dev.belay.qemu.network;

import org.jspecify.annotations.NullMarked;
