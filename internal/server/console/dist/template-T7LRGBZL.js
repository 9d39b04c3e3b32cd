import{a}from"./chunk-QP4CX4WV.js";export{a as PAGE_TEMPLATE};
