/** The VM entity: the event-sourced shell around the VM's decision logic. */
@NullMarked
package dev.belay.vm;

import org.jspecify.annotations.NullMarked;
