/** Imports VMs from other hypervisors. */
@NullMarked
package dev.belay.feature.importing;

import org.jspecify.annotations.NullMarked;
