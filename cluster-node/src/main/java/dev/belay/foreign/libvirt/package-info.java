/** Moves VMs between plain libvirt and Belay's control. */
@NullMarked
package dev.belay.foreign.libvirt;

import org.jspecify.annotations.NullMarked;
