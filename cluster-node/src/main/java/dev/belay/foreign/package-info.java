/** Reads the VM descriptions of other hypervisors and maps them to specifications. No I/O. */
@NullMarked
package dev.belay.foreign;

import org.jspecify.annotations.NullMarked;
