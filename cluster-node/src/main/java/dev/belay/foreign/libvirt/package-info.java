/** Transfers control of VMs between plain libvirt and Belay. */
@NullMarked
package dev.belay.foreign.libvirt;

import org.jspecify.annotations.NullMarked;
