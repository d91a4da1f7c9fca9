/** Transfers control of VMs between plain libvirt and Belay. */
@NullMarked
package dev.belay.adoption;

import org.jspecify.annotations.NullMarked;
