/** A VM's specification: its virtual hardware, protection level and placement rules. */
@NullMarked
package dev.belay.model.spec;

import org.jspecify.annotations.NullMarked;
