# SPDX-License-Identifier: BSD-3-Clause
# The same program by pkg-config:
#   make PKG_CONFIG_PATH=<where caisson is installed>/lib/pkgconfig
export PKG_CONFIG_PATH
client: main.c
	$(CC) $(CFLAGS) $< -o $@ $(LDFLAGS) $$(pkg-config --cflags --libs caisson-client-c)
