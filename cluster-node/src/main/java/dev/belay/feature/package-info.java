/** Types shared by all features. Each subpackage is one feature. */
@NullMarked
package dev.belay.feature;

import org.jspecify.annotations.NullMarked;
