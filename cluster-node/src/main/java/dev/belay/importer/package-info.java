/**
 * Reads the VM descriptions of other hypervisors and converts them to Belay VM specifications. This
 * package performs no I/O.
 */
@NullMarked
package dev.belay.importer;

import org.jspecify.annotations.NullMarked;
