/**
 * Guest networking: tap devices, bridges and the kernel packet filter, which passes guest output
 * only while the lease is valid.
 */
@NullMarked
package dev.belay.qemu.network;

import org.jspecify.annotations.NullMarked;
