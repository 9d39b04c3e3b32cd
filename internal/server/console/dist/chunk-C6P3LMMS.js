function e(e){return"reader"===e.role}function n(e,n){return"silent"!==e.liveness&&("alive"===e.liveness||0!==n.leader&&e.healthy)}export{e as a,n as b};
