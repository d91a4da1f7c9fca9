/** Puts libvirt VMs under Belay's control, and releases them again. */
@NullMarked
package dev.belay.feature.adoption;

import org.jspecify.annotations.NullMarked;
