/** Adopts libvirt's VMs, and gives them back. */
@NullMarked
package dev.belay.feature.adoption;

import org.jspecify.annotations.NullMarked;
