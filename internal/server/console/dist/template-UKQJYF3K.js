import{a,b,c}from"./chunk-XOWXZ7SU.js";import"./chunk-EPBDN66P.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
