/** What all features have in common. Each subpackage is one feature. */
@NullMarked
package dev.belay.feature;

import org.jspecify.annotations.NullMarked;
