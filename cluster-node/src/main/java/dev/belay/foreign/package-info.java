/**
 * Reads the VM descriptions of other hypervisors and converts them to Belay VM specifications. This
 * package performs no I/O.
 */
@NullMarked
package dev.belay.foreign;

import org.jspecify.annotations.NullMarked;
