/** The VM entity: the event-sourced actor that runs a VM's state machine. */
@NullMarked
package dev.belay.vm;

import org.jspecify.annotations.NullMarked;
