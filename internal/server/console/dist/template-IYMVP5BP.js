import{a}from"./chunk-2QJ5SUQR.js";export{a as PAGE_TEMPLATE};
